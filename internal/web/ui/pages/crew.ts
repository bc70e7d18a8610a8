// The crews of the user's channels, and those that the user has joined (/my/crew).
import { failed } from "../api/call.ts";
import { getCrew, invite, type Member, removeMember } from "../api/crew.ts";
import { button, outcome, words } from "../buttons.ts";
import { fillChannels } from "../choices.ts";
import { confirmed } from "../confirm.ts";
import { checkbox, worded } from "../controls.ts";
import { CrewLinks } from "../crew/links.ts";
import { openDialog } from "../dialog.ts";
import { el, find } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { field, Mistake, onSubmit } from "../form.ts";
import { label, say } from "../i18n.ts";
import { type Kept, keyed } from "../keyed.ts";
import "../words/crew.ts";
import "../words/errors.ts";
import { startMyPage, whileSeen } from "./common.ts";

const pollInterval = 5000; // ms
const accepted = 2; // PeerTube's state

const me = await startMyPage();
if (me.crews) void import("../crew/invitations.ts").then((m) => m.showInvitations(me));
const form = find<HTMLFormElement>("#crew-form");
const choice = find<HTMLSelectElement>("#crew-channel");
const username = field(form, "username");
const chosenChannel = () => me.channels[choice.selectedIndex]?.name ?? "";
const links = new CrewLinks(chosenChannel);
const showMembers = keyed<Member>(find("#members"), (m) => String(m.id), memberRow);

function memberRow({ id, account }: Member): Kept<Member> {
  const channel = chosenChannel();
  const state = el("span", { class: "hint" });
  const remove = worded("button", "crew.remove", { type: "button", class: "button" });
  label(remove, "crew.remove.title", { name: account.name });
  let hasJoined = false;
  remove.addEventListener("click", () => askToRemove(channel, id, account.name, hasJoined));
  return {
    node: el("li", { class: "sheet" }, el("strong", {}, account.name), state, remove),
    update: (member) => {
      hasJoined = member.state.id === accepted;
      say(state, hasJoined ? "crew.member" : "crew.pending");
    },
  };
}

function askToRemove(channel: string, id: number, name: string, hasJoined: boolean): void {
  const reset = checkbox("crew.remove.keys", "crew-reset");
  const submit = worded("button", "crew.remove", { type: "submit", class: "button danger" });
  const actions = el("div", { class: "form-actions" }, submit);
  const question = el("form", { class: "form" }, words("p", "crew.remove.text"), reset.row, actions);
  if (hasJoined) reset.row.before(words("p", "crew.remove.links"), words("p", "crew.remove.newKeys"));
  onSubmit(question, {
    transient: true,
    send: async () => {
      await removeMember(channel, id, reset.input.checked);
      await refresh();
      question.closest("dialog")?.close();
      find("#heading").focus(); // the member's row is gone
    },
  });
  openDialog("crew-removal", { key: "crew.remove.title", args: { name } }, question);
}

async function refresh(): Promise<void> {
  const channel = chosenChannel();
  try {
    const [crew] = await Promise.all([getCrew(channel), links.refresh()]);
    if (channel !== chosenChannel()) return;
    showMembers(crew);
    find("#members-none").hidden = crew.length > 0;
    showFailure(find("#failure"), undefined);
  } catch (error) {
    showFailure(find("#failure"), error, () => void refresh());
  }
}

for (const { id, channel } of me.crews?.filter((crew) => crew.accepted) ?? []) {
  const result = outcome();
  const leave = button("crew.leave", "", result, async () => {
    const args = { channel: channel.displayName };
    if (!(await confirmed({ title: "crew.leave", text: "crew.leave.text", args, yes: "crew.leave" }))) return;
    await removeMember(channel.name, id);
    location.reload();
  });
  find("#joined ul").append(el("li", { class: "sheet" }, el("strong", {}, channel.displayName), result, leave));
  find("#joined").hidden = false;
}

fillChannels(choice, me.channels);
choice.addEventListener("change", refresh);
onSubmit(form, {
  send: async () => {
    const name = username.value.trim().toLowerCase();
    if (name === me.username) throw new Mistake(username, "crew.self");
    await invite(chosenChannel(), name).catch((error: unknown) => {
      throw failed(error, 404) ? new Mistake(username, "crew.unknown") : error;
    });
    username.value = "";
    await refresh();
  },
  done: "crew.invited",
});
whileSeen(pollInterval, refresh);
