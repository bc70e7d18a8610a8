package web_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"

	"shoal/internal/testkit/browser"
)

// warnsOnLeaving is true if the browser would ask before it leaves the page.
const warnsOnLeaving = `!dispatchEvent(new Event('beforeunload', { cancelable: true }))`

// transientFields selects the fields that are not worth a warning. Every other field must cause one.
var transientFields = []string{
	// Searches, filters and selections
	"[type=search], [role=search] *, .filter-bar *, #order, #reports-all, #select-all, #videos [type=checkbox]",
	// What the page shows
	"#language, #sources *, #protocol, #guests",
	// Passwords that are only checked
	"#login-form *, #welcome-form *",
	// Options of a download or an upload
	"#backup-form *, #play-log *, #panel-obs *, #upload-playlist, #captions-language",
}

// unsavedChecks defines the functions that TestUnsavedChanges runs on each page. They return its faults.
const unsavedChecks = `{
	const warns = () => ` + warnsOnLeaving + `;
	const nameOf = (e) => (e.id ? '#' + e.id : e.name || e.localName) + ' in #' + e.parentElement.closest('[id]').id;
	const isOffered = (e) => !e.disabled && !e.readOnly && e.type !== 'hidden' && !e.closest('.player, [hidden]:not([role=tabpanel])');
	const fieldsOf = (root) => [...root.querySelectorAll('input, select, textarea')].filter(isOffered);
	// It sends no change event, which some fields act on at once.
	const enter = (field, change) => {
		field.dispatchEvent(new Event('focusin', { bubbles: true }));
		change();
		field.dispatchEvent(new Event('input', { bubbles: true }));
	};
	// edit changes a field, and returns how to check and undo that. It returns nothing if the field has no other value.
	const edit = (field) => {
		const set = (key, value, undone = field, undo = field[key]) => {
			enter(field, () => (field[key] = value));
			return { isKept: () => field.isConnected && field[key] === value, undo: () => enter(undone, () => (undone[key] = undo)) };
		};
		if (field.type === 'file') {
			const chosen = new DataTransfer();
			chosen.items.add(new File(['x'], 'x'));
			enter(field, () => (field.files = chosen.files));
			return { isKept: () => field.value !== '', undo: () => enter(field, () => (field.value = '')) };
		}
		if (field.type === 'color') return undefined; // it fills a text field, and has no empty value to go back to
		if (field.type === 'checkbox') return set('checked', !field.checked);
		if (field.type === 'radio') {
			const checked = [...document.getElementsByName(field.name)].find((e) => e.checked && e.form === field.form);
			return checked && checked !== field && set('checked', true, checked, true);
		}
		const samples = { date: ['2031-02-03'], time: ['03:04'], 'datetime-local': ['2031-02-03T03:04'] };
		const values = field.options ? [...field.options].map((o) => o.value) : (samples[field.type] ?? ['7', '8']);
		const value = values.find((v) => v !== field.value);
		return value !== undefined && set('value', value);
	};
	const until = async (condition) => {
		for (const end = Date.now() + 30000; !condition() && Date.now() < end; ) await new Promise((r) => setTimeout(r, 20));
	};

	window.checkEdits = (transient) => {
		const result = { faults: warns() ? ['it warns before any edit'] : [], count: 0 };
		for (const field of fieldsOf(document)) {
			const edited = field.isConnected && edit(field);
			if (!edited) continue;
			result.count++;
			if (warns() === field.matches(transient)) result.faults.push(nameOf(field) + (warns() ? ' warns' : ' does not warn'));
			edited.undo();
			if (warns()) return { ...result, faults: [...result.faults, nameOf(field) + ' warns after its edit was undone'] };
		}
		return result;
	};

	// Each Save stores its form's present values, while all other forms have an edit.
	window.checkSaves = async (transient) => {
		const result = { faults: [], count: 0 };
		const forms = [...document.forms].filter(isOffered);
		for (const form of forms) {
			const save = form.querySelector('[type=submit][data-t="form.save"]');
			if (!save || !form.isConnected || !isOffered(save) || form.matches('#cdn-form')) continue; // that one reloads the page
			const others = forms.filter((other) => other !== form && other.isConnected).flatMap((other) => {
				const field = fieldsOf(other).find((e) => !e.matches(transient));
				const edited = field && edit(field);
				return edited ? [{ ...edited, name: nameOf(field) }] : [];
			});
			let isSent = false;
			form.addEventListener('shoal:sent', () => (isSent = true), { once: true });
			save.click();
			await until(() => isSent);
			if (form.querySelector('.outcome.good')) {
				result.count++;
				const isTold = Boolean(form.querySelector('.unsaved-note')?.textContent);
				for (const { name } of others.filter((other) => !other.isKept())) result.faults.push(nameOf(form) + ' drops ' + name);
				if (isTold !== others.length > 0) result.faults.push(nameOf(form) + ' misreports the other changes');
			}
			for (const { undo } of others) undo();
			if (warns()) return { ...result, faults: [...result.faults, 'it warns after the Save of ' + nameOf(form)] };
		}
		return result;
	};
}`

// TestUnsavedChanges edits every field and presses every Save of the pages that TestPages lists.
func TestUnsavedChanges(t *testing.T) {
	t.Parallel() // it mostly waits
	c := newCommunity(t)
	s := c.site(t)
	// Only a new appliance can be claimed.
	s.intercept("/api/v1/shoal/appliance/claim", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) })
	// The node would look its public host up in the real DNS.
	s.intercept("/api/v1/shoal/network/check", func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(`{"result":"dns"}`)) })
	p := s.open(browser.Emulation{})
	p.AddInitScript(unsavedChecks)
	counts := map[string]int{}
	walk := func(pages []pageCase) {
		for _, page := range pages {
			if slices.Contains([]string{"live", "embed", "channel", "desk", "monitor", "overview"}, page.name) { // they wait for a running stream
				continue
			}
			p.Goto(s.URL + page.path)
			p.Wait(waitTimeout, page.ready)
			for _, check := range []string{"checkEdits", "checkSaves"} {
				result := browser.Eval[struct {
					Faults []string
					Count  int
				}](p, check+`(`+quote(strings.Join(transientFields, ", "))+`)`)
				counts[check] += result.Count
				for _, fault := range result.Faults {
					t.Errorf("%s: %s", page.name, fault)
				}
			}
		}
	}
	walk(publicPages(c))
	s.logIn(p, s.root)
	walk(rootPages(c))
	stream := s.root.newStream("Town council", nil)
	station := s.root.newStream("Harbour radio", object{"permanentLive": true})
	s.root.put("/shoal/lives/"+station.uuid+"/station", object{})
	walk([]pageCase{
		{"station settings", "/station/settings", `document.querySelector('#panel-station form:not([hidden])')`},
		{"presenters", "/station/presenters", `document.querySelector('#presenters form')`},
		{"schedule", "/station/schedule", `document.querySelector('main form:not([hidden])')`},
		{"station reports", "/station/reports", `document.querySelector('main [type=date]')`},
		{"new desk", "/studio/" + stream.uuid, `document.querySelector('#panel-restream form:not([hidden])')`},
		{"replay", "/w/" + c.replay, `document.querySelector('.comment-form')`},
		{"edge", "/admin/edge", visible("#content")},
		{"plugins", "/admin/plugins", visible("#content")},
		{"publishing", "/my/publishing", visible("#content")},
	})
	if counts["checkEdits"] < 100 || counts["checkSaves"] < 20 {
		t.Errorf("the walk found too few fields or forms: %v", counts)
	}

	// A real edit stops the warning once it is saved.
	p.Goto(s.URL + "/admin/instance")
	p.Wait(waitTimeout, `document.querySelector('#instance-name').value && document.querySelector('.swatches [aria-pressed]')`)
	p.Click(".swatches [aria-label=Blue]")
	p.Do(fill("#instance-form", map[string]string{"name": "The Hall"}))
	p.Click("#instance-form [type=submit]")
	p.Wait(waitTimeout, formResult("#instance-form", "Saved.")+` && `+contains("#instance-form", "Not saved yet: ")+` && `+warnsOnLeaving)
	auditPage(t, p, "unsaved-panel")
	submit(p, "#color-form")
	p.Wait(waitTimeout, formResult("#color-form", "Saved.")+` && !`+contains("main", "Not saved")+` && `+warnsOnLeaving+` === false`)
}

func TestReplayEditorHasOneSave(t *testing.T) {
	t.Parallel() // it mostly waits
	s := sharedSite(t)
	owner := s.newUser(roleUser)
	replay := s.newReplay(owner, "Regatta", 8*time.Second)
	video, trim := "/videos/"+replay, "/shoal/videos/"+replay+"/trim"
	owner.put(video, object{"privacy": private})
	p := s.openAs(owner, browser.Emulation{Width: 390, Height: 800, Phone: true})
	p.Goto(s.URL + "/my" + video)
	p.Click("#trim-editor summary")
	p.Wait(waitTimeout, contains("#trim-summary", "Selected")+` && `+warnsOnLeaving+` === false`)
	p.Do(`document.querySelector('#trim-start').select()`)
	p.Press("0:02" + kb.Tab)
	p.Wait(waitTimeout, warnsOnLeaving+` && document.querySelectorAll('[data-t="form.save"]').length === 1`)
	p.Do(fill("#video-form", map[string]string{"name": "Regatta, the final", "privacy": "1"}))

	// The video stays private for as long as its trim cannot be saved.
	s.fail("/api/v1"+trim, http.StatusInsufficientStorage)
	p.Click("#save-bar button")
	p.Wait(waitTimeout, contains("#save-report", "Saved: Details. Not saved yet: Trim, Who can watch.")+` && `+
		contains("#video-form .outcome.bad", "disk is full")+` && `+warnsOnLeaving)
	owner.get(video).expect(object{"name": "Regatta, the final", "privacy.id": private})
	auditPage(t, p, "editor-not-saved")
	s.restore()
	p.Click("#save-bar button")
	p.Wait(waitTimeout, formResult("#video-form", "Saved.")+` && `+warnsOnLeaving+` === false`)
	owner.get(video).expect(object{"privacy.id": public})
	owner.get(trim).expect(object{"start": 2000})

	// A restriction comes first, so that the part which is brought back is never public.
	p.Click("#trim-all")
	p.Do(fill("#video-form", map[string]string{"privacy": "3"}))
	p.Click("#trim-editor summary")
	p.Wait(waitTimeout, visible("#trim-editor .unsaved-badge"))
	s.fail("/api/v1"+trim, http.StatusInsufficientStorage)
	p.Click("#save-bar button")
	p.Wait(waitTimeout, contains("#save-report", "Saved: Who can watch. Not saved yet: Trim."))
	owner.get(video).expect(object{"privacy.id": private})
	p.Emulate(browser.Emulation{Width: 1366, Height: 768})
	auditPage(t, p, "editor-not-saved-wide")
}
