// The form of Admin > Servers that adds a node by its pairing code.

import { addNode } from "../api/join.ts";
import { confirmed } from "../confirm.ts";
import { find } from "../dom.ts";
import { field } from "../form.ts";
import { reveal } from "../parts/reveal.ts";
import { blameField } from "./fields.ts";

export async function pair(form: HTMLFormElement): Promise<void> {
  await addNode({
    code: field(form, "code").value,
    address: field(form, "address").value.trim(),
    role: field(form, "role").value === "witness" ? "witness" : "media",
  }).catch((e) => blameField(form, e));
  form.reset();
}

/** A new node's setup page links here. Anyone can make such a link, so it cannot name an address outside the LAN. */
export async function approveFromLink(form: HTMLFormElement): Promise<void> {
  const code = /^#add=([0-9A-Z-]{19})$/.exec(location.hash)?.[1];
  if (!code) return;
  history.replaceState(null, "", location.pathname);
  const question = { title: "join.approve.title", text: "join.approve.text", yes: "join.approve" } as const;
  if (!(await confirmed({ ...question, args: { code } }))) return;
  field(form, "code").value = code;
  reveal(form);
  find("button[type=submit]", form).focus();
  form.dispatchEvent(new Event("submit", { cancelable: true }));
}
