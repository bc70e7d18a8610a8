package narrow

import (
	"maps"
	"reflect"
	"slices"
	"strings"
)

// A value is "narrower" than another if it publishes or allows less, and an edit that narrows a value
// "withdraws" something. Each field's "narrow" tag names the rule that says which value is narrower.
// This file turns an edit into steps that repeat only its withdrawals.

// Withdrawn compares a value before and after an edit, and returns steps that withdraw the same things
// from any other version of it. Both values are JSON, and old is "" if there was none.
//
// The function newKey replaces the keys that are tagged "renew". The edit's own key is not used,
// because the user who saw it may have lost access by the time the steps are applied.
func (r *Rules) Withdrawn(old, next string, newKey func() string) []Step {
	d := diff{newKey: newKey}
	d.compareObject(r.root, nil, asObject(decode(old)), asObject(decode(next)))
	return d.steps
}

// diff collects the steps that lead from an old value to the narrower parts of the next one.
type diff struct {
	newKey func() string
	// forRestore means that the old value comes from a backup, and that the next value is only a
	// summary, which has no keys or other secrets; see Rules.Restore.
	forRestore bool
	// keepsContent means that the old value may really be the more recent one. Its texts and the items
	// of its lists are then left alone, and only the rules of compareOrder apply.
	keepsContent bool

	steps []Step
}

// place locates an object for a Step: path names the fields that lead to it, and where holds values
// that it must have, such as its id fields.
type place struct {
	path  []string
	where Fields
}

func (p place) set(name string, value any) Step {
	return Step{Path: p.path, Where: p.where, Set: Fields{name: value}}
}

func (p place) limit(l Limit) Step { return Step{Path: p.path, Where: p.where, Limit: &l} }

func (p place) remove() Step { return Step{Path: p.path, Where: p.where, Remove: true} }

func (p place) child(name string) []string { return append(slices.Clip(p.path), name) }

// having returns the same place, provided that a field has the given value.
func (p place) having(name string, value any) place {
	where := Fields{name: value}
	maps.Copy(where, p.where)
	return place{path: p.path, where: where}
}

func (d *diff) add(s Step) {
	if !slices.ContainsFunc(d.steps, func(other Step) bool { return equal(other, s) }) {
		d.steps = append(d.steps, s)
	}
}

// compareObject adds the steps for each field of the object at path. o declares those fields.
func (d *diff) compareObject(o object, path []string, old, next map[string]any) {
	at := place{path: path, where: o.identity(old)}
	for _, f := range o {
		if d.forRestore && !f.isSummarized() {
			continue
		}
		was, now := f.valueIn(old), f.valueIn(next)
		switch {
		case f.rule == ruleNested:
			d.compareObject(f.inner, at.child(f.name), asObject(was), asObject(now))
		case f.rule == ruleFewer && f.inner != nil && f.shape == reflect.Map:
			d.compareMap(f, at, asObject(was), asObject(now))
		case f.hasItems():
			d.compareItems(f, at, asList(was), asList(now))
		case f.rule == ruleOff:
			if f.isReplaced(was, now) {
				d.turnOff(f, at, old)
			}
		default:
			d.compareOrder(f, at, was, now)
			d.compareContent(f, at, was, now)
		}
	}
}

// compareOrder handles the rules that rank values, such as a higher minimum or a longer list of
// exceptions. It adds a step if the new value ranks as narrower, and ignores fields with other rules.
func (d *diff) compareOrder(f field, at place, was, now any) {
	switch f.rule {
	case rulePrefer:
		d.comparePreferred(f, at, was, now)
	case ruleHigher:
		if compare(now, was) > 0 {
			d.add(at.limit(Limit{Field: f.name, Min: now}))
		}
	case ruleLower:
		if compare(now, was) < 0 {
			d.add(at.limit(Limit{Field: f.name, Max: now}))
		}
	case ruleMore:
		if added := without(asList(now), asList(was)); len(added) > 0 {
			d.add(at.limit(Limit{Field: f.name, Add: added}))
		}
	case ruleLines:
		if added := without(linesOf(now), linesOf(was)); len(added) > 0 {
			lines := slices.Concat(linesOf(was), added)
			d.add(at.set(f.name, joinLines(lines)))
		}
	}
}

// comparePreferred handles rulePrefer, whose tag lists values from the narrowest to the widest.
func (d *diff) comparePreferred(f field, at place, was, now any) {
	rank := f.rank(now)
	switch {
	case rank >= f.rank(was): // the new value is not narrower
	case rank == 0: // it is the narrowest, so it can replace any value
		d.add(at.set(f.name, now))
	default: // another version may have an even narrower value, which must stay
		d.add(at.limit(Limit{Field: f.name, OneOf: f.preferred[:rank+1]}))
	}
}

// compareContent handles the rules by which an edit withdraws the value that it replaces, such as a
// text or a key. It ignores fields with other rules.
func (d *diff) compareContent(f field, at place, was, now any) {
	if d.keepsContent || equal(was, f.zero) || !f.isReplaced(was, now) {
		return
	}
	// Only the old value is withdrawn. A step at this place spares a version that has another one.
	unchanged := at.having(f.name, was)
	switch f.rule {
	case ruleText, ruleTitle:
		d.compareText(f, at, TextEdit{Old: asString(was), New: asString(now), IsTitle: f.rule == ruleTitle})
	case ruleClear:
		d.add(unchanged.set(f.name, f.zero))
	case ruleEmpty:
		if equal(now, f.zero) {
			d.add(unchanged.set(f.name, f.zero))
		}
	case ruleFewer:
		if f.shape == reflect.Pointer && now == nil {
			d.add(at.set(f.name, nil))
		}
		if dropped := without(asList(was), asList(now)); len(dropped) > 0 {
			d.add(at.limit(Limit{Field: f.name, Drop: dropped}))
		}
	case ruleRenew:
		d.add(unchanged.set(f.name, d.newKey()))
	case ruleRemove:
		d.add(unchanged.remove())
	}
}

func (d *diff) compareText(f field, at place, edit TextEdit) {
	switch {
	case !edit.RemovesWords(): // nothing is withdrawn
	case d.forRestore: // nobody else has edited the text, so the newer one can replace it
		d.add(at.set(f.name, edit.New))
	default:
		d.add(at.limit(Limit{Field: f.name, Cut: &edit}))
	}
}

// compareItems compares two lists of objects, whose items it matches by their id fields.
func (d *diff) compareItems(f field, at place, was, now []any) {
	path := at.child(f.name)
	for _, item := range was {
		old := asObject(item)
		if d.forRestore {
			item = f.inner.summarize(old)
		}
		if indexOf(now, item) >= 0 {
			continue // several items can have one identity, and this one is unchanged
		}
		i := slices.IndexFunc(now, func(other any) bool { return !f.isReplaced(old, other) })
		if i >= 0 { // the item was edited, and not removed
			d.compareObject(f.inner, path, old, asObject(now[i]))
			continue
		}
		// The item was removed. In a restore, package grants revokes some kinds of items by itself.
		ignoresRemoval := d.keepsContent || d.forRestore && f.isRevokedByKind()
		if !ignoresRemoval {
			d.withdrawItem(f.inner, place{path: path, where: f.inner.identity(old)}, old)
		}
	}
}

// compareMap compares two maps of objects.
func (d *diff) compareMap(f field, at place, was, now map[string]any) {
	for _, key := range slices.Sorted(maps.Keys(was)) {
		path := append(at.child(f.name), key)
		if next, exists := now[key]; exists {
			d.compareObject(f.inner, path, asObject(was[key]), asObject(next))
		} else {
			d.withdrawItem(f.inner, place{path: path}, asObject(was[key]))
		}
	}
}

// withdrawItem handles an item that the edit has removed. If one of its fields has ruleOff, it
// turns the item off. Otherwise it removes the item.
func (d *diff) withdrawItem(o object, at place, old map[string]any) {
	i := slices.IndexFunc(o, func(f field) bool { return f.rule == ruleOff })
	if i < 0 {
		d.add(at.remove())
		return
	}
	d.turnOff(o[i], at, old)
}

// turnOff sets the boolean that a field's tag names, such as "paused" in "off=paused", unless it was
// set before the edit.
func (d *diff) turnOff(f field, at place, old map[string]any) {
	if old[f.argument] != true {
		d.add(at.set(f.argument, true))
	}
}

func linesOf(text any) (lines []any) {
	for line := range strings.Lines(asString(text)) {
		lines = append(lines, strings.TrimSpace(line))
	}
	return lines
}

func joinLines(lines []any) string {
	var text strings.Builder
	for _, line := range lines {
		text.WriteString(asString(line) + "\n")
	}
	return text.String()
}
