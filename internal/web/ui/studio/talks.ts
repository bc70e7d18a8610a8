// The studio's Talks tab, and the bar with Next talk above the preview.
import { showAired } from "../afterwards/room.ts";
import { changeProgram, decideTalk, getCrewProgram, type Program, startTalk, type Talk } from "../api/talks.ts";
import { getVideo } from "../api/videos.ts";
import { el, find, refill } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { reportOutage } from "../failure-notice.ts";
import { type Key, language, t } from "../i18n.ts";
import { WaitingList } from "../review/list.ts";
import { Doubts } from "../talks/doubts.ts";
import { editTalk } from "../talks/edit.ts";
import { importTalks } from "../talks/import.ts";
import { TalkPrompt } from "../talks/prompt.ts";
import { describeTalk, listByDay, nowAndNext, withBreaks } from "../talks/view.ts";
import "../words/talkedit.ts";
import { type MakePanel, text } from "./panel.ts";

const pollInterval = 2500; // ms
const idleInterval = 15_000; // without a program
const doubleClickTime = 1000;

const make: MakePanel = ({ uuid }) => {
  let program: Program | undefined;
  let changes = 0;
  let nextPoll = 0;
  let nextStart = 0;
  const failure = el("div", { class: "notice", role: "alert", hidden: true });

  function button(
    key: Key,
    attributes: Record<string, string>,
    action: (program: Program) => unknown,
  ): HTMLButtonElement {
    const node = text("button", key, { type: "button", class: "button slim", ...attributes });
    node.addEventListener("click", async () => {
      showFailure(failure, undefined);
      try {
        await action(program ?? (await getCrewProgram(uuid)));
      } catch (error) {
        showFailure(failure, error);
        failure.scrollIntoView({ block: "nearest" });
      }
    });
    return node;
  }

  const rowButton = (key: Key, id: string, name: string, action: (program: Program) => unknown) =>
    button(key, { id, "aria-label": `${t(key)}: ${name}` }, action);

  async function change(request: Promise<Program>): Promise<void> {
    showChanged(await request);
    void prompt.refresh(!bar.hidden);
  }

  function showChanged(result: Program): void {
    changes++;
    draw(result);
  }

  async function save(edit: (latest: Talk[]) => Talk[]): Promise<void> {
    let before: Talk[] = [];
    await change(
      changeProgram(uuid, (latest) => {
        before = latest;
        return edit(latest);
      }),
    );
    // Only a press turns the recording back on, so clearing the running talk's mark starts it again.
    const running = program?.now?.doNotRecord ? program.now.id : undefined;
    const isMarked = (all: Talk[] = []) => all.find((talk) => talk.id === running)?.doNotRecord;
    if (running && isMarked(before) && isMarked(program?.talks) === false)
      await change(startTalk(uuid, running, running));
  }

  /** Ignores the second half of a double click, which would skip a talk. */
  async function start(talk: string, expect?: string): Promise<void> {
    if (performance.now() < nextStart) return;
    nextStart = performance.now() + doubleClickTime;
    await change(startTalk(uuid, talk, expect));
  }

  const current = el("dl", { class: "talk-current" });
  const finish = button("talkedit.finish", { id: "finish-talk", class: "button" }, (p) => start("", p.now?.id));
  const next = button("talkedit.next", { id: "next-talk", class: "button strong" }, (p) =>
    start(p.next?.id ?? "", p.next?.id),
  );
  const practice = text("p", "talkedit.practice", { class: "hint talk-practice", hidden: true });
  const lineup = el("div", { "aria-live": "polite" }, current, practice);
  const bar = el("div", { id: "talk-bar", hidden: true }, lineup, finish, next);
  const doubts: Doubts = new Doubts((key, id, name, talks, refused) =>
    rowButton(key, id, name, async () => {
      await change(decideTalk(uuid, talks, refused));
      if (document.activeElement === document.body) doubts.element.querySelector("summary")?.focus();
    }),
  );
  const prompt = new TalkPrompt(uuid, showChanged, () => find("#name").focus());
  const waiting = new WaitingList(uuid, () => find("#name").focus());
  // What appears by itself comes after the bar, so that Next talk does not move from under a finger.
  find("#console").before(bar, prompt.root, doubts.element, waiting.root, failure);

  const add = button("talkedit.add", { id: "add-talk" }, (p) => editTalk(p.talks, undefined, save));
  const importButton = button("talkedit.import", { id: "import-talks" }, async () => {
    const { name, channel } = await getVideo(uuid);
    importTalks({ uuid, name, channel: channel.name }, () => change(getCrewProgram(uuid)));
  });
  const noReplays = text("p", "talkedit.noReplays", { class: "notice", hidden: true });
  const list = el("div", { id: "talk-program" });
  const replays = el("div");
  const element = el(
    "div",
    { class: "talk-panel" },
    text("h2", "talks.title"),
    text("p", "talkedit.hint", { class: "hint" }),
    noReplays,
    el("div", { class: "form-actions" }, add, importButton),
    list,
    replays,
  );

  function draw(stored: Program): void {
    program = stored;
    const p = withBreaks(stored);
    if (p.revision > 0) waiting.start();
    const focused = document.activeElement;
    bar.hidden = p.talks.length === 0;
    practice.hidden = !p.practice;
    finish.hidden = !p.now;
    next.hidden = !p.next;
    refill(current, [p.now, p.next, language()], () =>
      nowAndNext(p.now ? describeTalk(p.now) : text("span", "talkedit.none"), p.next),
    );
    doubts.show(p);
    refill(list, [p.talks, p.now, language()], () =>
      listByDay(p.talks, p.now, (talk) => [
        rowButton("talkedit.begin", `start-${talk.id}`, talk.title, () => start(talk.id)),
        rowButton("talkedit.edit", `edit-${talk.id}`, talk.title, (latest) => editTalk(latest.talks, talk, save)),
      ]),
    );
    if (focused && !focused.isConnected) document.getElementById(focused.id)?.focus();
    else if (bar.contains(focused) && focused?.matches("[hidden]")) (next.hidden ? finish : next).focus();
  }

  async function poll(): Promise<void> {
    const before = changes;
    nextPoll = Infinity;
    const result = await getCrewProgram(uuid).catch(reportOutage);
    if (result && changes === before) draw(result);
    await prompt.refresh(!bar.hidden);
    nextPoll = performance.now() + pollInterval;
  }

  return {
    element,
    show: ({ state, saveReplay }) => {
      noReplays.hidden = saveReplay;
      if (!element.closest("[hidden]")) void showAired(replays, uuid);
      const due = nextPoll + (program?.revision === 0 ? idleInterval : 0);
      if (state !== "replay" && performance.now() >= due) void poll();
    },
  };
};

export default make;
