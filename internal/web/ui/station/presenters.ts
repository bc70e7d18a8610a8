// The page that gives presenters their own links and source passwords.
import { call, Failure, path } from "../api/call.ts";
import { getNode } from "../api/lives.ts";
import { role } from "../api/session.ts";
import type { Reply } from "../api/types.ts";
import { outcome } from "../buttons.ts";
import { copyField } from "../clipboard.ts";
import { confirmed } from "../confirm.ts";
import { el } from "../dom.ts";
import { Mistake, onSubmit } from "../form.ts";
import { label } from "../i18n.ts";
import { type LinkOrigin, linkOrigins } from "../network/links.ts";
import { addressFor } from "../share.ts";
import { row, text } from "../studio/panel.ts";
import { secretField } from "../studio/secret.ts";
import "../words/presenter.ts";
import { actionButton, card, failureNotice, type Station } from "./parts.ts";

type Presenter = Reply<"addPresenter">;

function connection({ uuid, studio }: Station, origins: LinkOrigin[]): HTMLElement {
  const fields = (studio.endpoints ?? [])
    .flatMap(({ protocol, fields }) => (protocol === "icecast" ? fields : []))
    .filter(({ name }) => ["host", "port", "mount", "user"].includes(name))
    .map(({ name, value }) => copyField(`protocol.field.${name}`, value));
  const content =
    fields.length > 0
      ? [text("p", "presenters.connection.hint", { class: "hint" }), ...fields]
      : [
          text("p", "presenters.connection.off"),
          text("a", "nav.studio", { class: "button", href: path`/studio/${uuid}` }),
        ];
  const isOpen = origins.some(({ place }) => place === "outside");
  const limit = isOpen ? [text("p", "presenters.connection.local", { class: "hint" })] : [];
  return card("connection", "presenters.connection", ...content, ...limit);
}

/** Returns a notice that is shown while the server cannot receive a browser's microphone. */
async function setupNotice({ studio, me }: Station, failure: HTMLElement): Promise<HTMLElement> {
  const secure = location.protocol === "https:" || !!(await getNode()).secureOrigin;
  const ready = secure && !!studio.endpoints?.some(({ protocol }) => protocol === "whip");
  const progress = outcome();
  const turnOn = actionButton("presenter.turnOn", "", failure, async () => {
    const { allowBrowserSources } = await import("../network/browser-sources.ts");
    if (await allowBrowserSources(!secure, progress)) location.reload();
  });
  const offer = me.role === role.admin ? [turnOn, progress] : [];
  return el("div", { class: "notice", hidden: ready }, text("p", "presenter.setup"), ...offer);
}

export async function showPresenters(station: Station): Promise<Node[]> {
  const url = `${station.api}/presenters`;
  const { value: schedule } = await call<Reply<"getScheduleSetting">>("GET", `${station.api}/schedule`);
  const origins = await linkOrigins(new URL((await addressFor(station.uuid)) ?? location.href).origin);
  const list = el("ul", { class: "entries presenters" });
  const none = text("p", "presenters.none", { class: "quiet-text" });
  const failure = failureNotice();
  const name = el("input", { name: "name", required: true, maxlength: "60", autocomplete: "off" });
  const add = text("button", "presenters.add", { type: "submit", class: "button strong" });
  const form = el("form", { class: "form" }, row("presenters.name", name), el("div", { class: "form-actions" }, add));

  async function load(): Promise<void> {
    const { presenters } = await call<Reply<"listPresenters">>("GET", url);
    list.replaceChildren(...presenters.map(item));
    none.hidden = presenters.length > 0;
  }

  function item({ id, name, password }: Presenter): HTMLElement {
    const args = { name };
    const revoke = actionButton("presenters.revoke", "slim danger", failure, async () => {
      if (
        !(await confirmed({
          title: "presenters.revoke.label",
          text: "presenters.revoke.text",
          yes: "presenters.revoke",
          args,
        }))
      )
        return;
      await call("DELETE", url + path`/${id}`);
      await load();
    });
    label(revoke, "presenters.revoke.label", args);
    const shows = new Set(schedule?.slots.filter((slot) => slot.presenters?.includes(name)).map((slot) => slot.name));
    const hint =
      shows.size > 0
        ? el("p", { class: "hint" }, [...shows].join(" · "))
        : text("p", "presenters.unscheduled", { class: "hint" });
    return el(
      "li",
      {},
      el("div", { dir: "auto" }, el("strong", {}, name), hint),
      revoke,
      ...origins.map(({ origin, place }) =>
        secretField(
          place ? `presenter.link.${place}` : "presenter.link",
          `${origin}/present#${password}`,
          password,
          args,
        ),
      ),
      secretField("presenters.password", password, password, args),
    );
  }

  onSubmit(form, {
    done: "presenters.added",
    send: async () => {
      await call("POST", url, { json: { name: name.value } }).catch((error: unknown) => {
        throw error instanceof Failure && error.fields.length > 0 ? new Mistake(name, "presenters.invalid") : error;
      });
      name.value = "";
      await load();
    },
  });
  await load();
  const passwords = card(
    "presenters",
    "presenters.passwords",
    text("p", "presenters.hint", { class: "hint" }),
    await setupNotice(station, failure),
    form,
    failure,
    none,
    list,
  );
  return [el("div", { class: "station-columns" }, passwords, connection(station, origins))];
}
