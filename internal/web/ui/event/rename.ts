// The button with which an organizer names an event.
import { call, path } from "../api/call.ts";
import { getMe, role } from "../api/session.ts";
import type { Body } from "../api/types.ts";
import { openDialog } from "../dialog.ts";
import { el } from "../dom.ts";
import { onSubmit } from "../form.ts";
import { text } from "../studio/text.ts";
import "../words/archive.ts";

export interface NamedEvent {
  /** The UUID of one of its rooms or talks. */
  video: string;
  /** The handle of that video's channel. */
  channel: string;
  name: string;
}

function openRenameDialog(event: NamedEvent, onSaved: () => Promise<void>): void {
  const name = el("input", { id: "event-name", name: "name", maxlength: "200", dir: "auto", value: event.name });
  name.setAttribute("aria-describedby", "event-name-hint");
  const form = el(
    "form",
    { id: "event-name-form", class: "form" },
    el(
      "div",
      { class: "form-row" },
      text("label", "archive.eventName", { for: name.id }),
      name,
      text("p", "archive.eventName.hint", { id: "event-name-hint", class: "hint" }),
    ),
    el("div", { class: "form-actions" }, text("button", "form.save", { type: "submit", class: "button strong" })),
  );
  onSubmit(form, {
    send: async () => {
      const json: Body<"putEventName"> = { name: name.value };
      await call("PUT", path`/api/v1/shoal/videos/${event.video}/event-name`, { json });
      await onSaved();
      form.closest("dialog")?.close();
    },
  });
  openDialog("event-name-dialog", { key: "archive.rename" }, form);
  name.focus();
}

/** Returns a function that shows the button while the page has an event that the user may edit. */
export async function renameButton(
  place: HTMLElement,
  onSaved: () => Promise<void>,
): Promise<(event: NamedEvent | undefined) => void> {
  const me = await getMe();
  const crews = (me?.crews ?? []).filter(({ accepted }) => accepted).map(({ channel }) => channel);
  const channels = [...(me?.channels ?? []), ...crews].map(({ name }) => name);
  const isStaff = me !== undefined && me.role !== role.user;
  const button = text("button", "archive.rename", { id: "rename-event", type: "button", class: "button slim" });
  return (event) => {
    button.onclick = () => event && openRenameDialog(event, onSaved);
    if (!event || !(isStaff || channels.includes(event.channel))) button.remove();
    else if (!button.isConnected) place.append(button);
  };
}
