// The form that connects an account or a folder, or renews its login.
import { Failure } from "../api/call.ts";
import { connect, type Destination } from "../api/publishing.ts";
import { el, find } from "../dom.ts";
import { Mistake, onSubmit } from "../form.ts";
import { say } from "../i18n.ts";
import { row, text } from "../studio/panel.ts";
import "../words/publishing.ts";

export function loginForm(connected: (id: string) => Promise<void>, existing?: Destination): HTMLFormElement {
  const plain = { type: "text", required: true, autocomplete: "off", autocapitalize: "none", spellcheck: "false" };
  const kind = el(
    "select",
    { name: "kind" },
    text("option", "publish.kind.peertube", { value: "peertube" }),
    text("option", "publish.kind.webdav", { value: "webdav" }),
  );
  const url = el("input", { ...plain, name: "url", inputmode: "url", maxlength: "1000", value: existing?.url });
  const username = el("input", { ...plain, name: "username", maxlength: "255", value: existing?.username });
  // The browser must not fill in this site's password, which would go to the other server.
  const password = el("input", { ...plain, name: "password", type: "password", autocomplete: "new-password" });
  const code = el("input", { ...plain, name: "code", inputmode: "numeric", autocomplete: "one-time-code" });
  const urlRow = row("publish.url", url, "publish.url.peertube");
  const passwordRow = row("publish.password", password, "publish.password.peertube");
  const codeRow = row("publish.code", code);
  const form = el(
    "form",
    { class: "form remote-login" },
    ...(existing ? [] : [row("publish.kind", kind), urlRow, row("publish.username", username)]),
    passwordRow,
    codeRow,
    el("div", { class: "form-actions" }, text("button", "publish.connect", { type: "submit", class: "button strong" })),
  );
  const chosenKind = () => existing?.kind ?? (kind.value as Destination["kind"]);

  function showKind(): void {
    say(find(".hint", urlRow), `publish.url.${chosenKind()}`);
    say(find(".hint", passwordRow), `publish.password.${chosenKind()}`);
    codeRow.hidden = true;
  }

  function pointAtField(error: unknown): never {
    if (!(error instanceof Failure)) throw error;
    if (error.fields.includes("url")) throw new Mistake(url, "publish.url.invalid");
    if (error.code !== "remote_code_needed") throw error;
    codeRow.hidden = false;
    throw new Mistake(code, "error.remote_code_needed");
  }

  for (const field of [kind, url, username]) field.addEventListener("change", showKind);
  showKind();
  onSubmit(form, {
    send: async () => {
      const login = { url: url.value, username: username.value, password: password.value, code: code.value };
      const { id } = await connect({ kind: chosenKind(), ...login }).catch(pointAtField);
      form.reset();
      showKind();
      await connected(id);
    },
  });
  return form;
}
