// The S3 section of Admin > System > Storage.
import { summarize } from "../admin/summary.ts";
import { call } from "../api/call.ts";
import { pollUntil } from "../api/restart.ts";
import { basedOn, update } from "../api/revision.ts";
import type { Body, Reply } from "../api/types.ts";
import { confirmed } from "../confirm.ts";
import { find } from "../dom.ts";
import { Draft } from "../edit/conflict.ts";
import { showFailure } from "../failure.ts";
import { addReveal, field, Mistake, onSubmit, showFilled } from "../form.ts";
import { type Key, number, say, t } from "../i18n.ts";
import { whileSeen } from "../pages/common.ts";
import "../words/network.ts";
import "../words/storage.ts";

type State = Reply<"getBucket">;
type Result = Reply<"testBucket">;

const pollInterval = 10_000; // ms
const testTimeout = 40_000; // ms
const locationFields = ["endpoint", "bucket", "region", "prefix"] as const;
const keyFields = ["accessKey", "secretKey"] as const;

/** The field beside which each problem is shown. */
const problemFields = {
  failed: "endpoint",
  redirected: "endpoint",
  denied: "accessKey",
  missing: "bucket",
  full: "bucket",
  public: "bucket",
  stranded: "bucket",
};

function summary(state: State): Key {
  if (state.pending) return state.streams > 0 ? "bucket.pending" : "bucket.restarting";
  if (!state.endpoint) return "bucket.off";
  return state.failing ? "bucket.failing" : "bucket.on";
}

function showState(state: State): void {
  const key = summary(state);
  summarize(
    "#bucket",
    () => [state.endpoint && state.bucket, state.pending && t(key), state.failing && t("summary.problem")],
    state.failing,
  );
  say(find("#bucket-state"), key, {
    name: state.bucket,
    copied: number(state.copied),
    total: number(state.recordings),
  });
  find("#bucket-state").classList.toggle("notice", state.pending || state.failing);
  find("#bucket-apply").hidden = key !== "bucket.pending";
}

function fill(form: HTMLFormElement, state: State): void {
  const locked = state.lockedBy !== "";
  for (const name of locationFields) field(form, name).value = state[name];
  for (const name of keyFields) field(form, name).value = "";
  field(form, "pathStyle").checked = state.pathStyle || !state.endpoint;
  for (const input of form.querySelectorAll("input")) input.disabled = locked;
  say(find("#bucket-locked"), "network.locked", { source: state.lockedBy });
  find("#bucket-locked").hidden = !locked;
  find("#bucket-save").hidden = locked;
  find("#bucket-test").hidden = locked && !state.endpoint;
  find("#bucket-keys").hidden = locked || !state.endpoint;
  find("#bucket-remove").hidden = locked || !state.endpoint;
  showState(state);
}

function read(form: HTMLFormElement): Body<"setBucket"> {
  const setting: Body<"setBucket"> = { pathStyle: field(form, "pathStyle").checked };
  for (const name of [...locationFields, ...keyFields]) setting[name] = field(form, name).value;
  return setting;
}

function locationOf({ endpoint, bucket, region, prefix, pathStyle }: State): Body<"setBucket"> {
  return { endpoint, bucket, region, prefix, pathStyle: pathStyle || !endpoint };
}

/** Asks about each consequence of a change that has passed its test. */
async function confirmChange(result: Result): Promise<boolean> {
  const ask = (topic: "leave" | "unknown") =>
    confirmed({ title: `bucket.${topic}.title`, text: `bucket.${topic}.text`, yes: `bucket.${topic}.yes` });
  if (result.leaves && !(await ask("leave"))) return false;
  return result.unknown === 0 || ask("unknown");
}

/** nodeQuery is the query string that selects the node that tests the bucket and reports on it. */
export function startBucket(nodeQuery: string): void {
  const form = find<HTMLFormElement>("#bucket-form");
  const url = (action = "") => `/api/v1/shoal/storage/bucket${action}${nodeQuery}`;
  const getState = () => call<State>("GET", url());

  let draft = new Draft<Body<"setBucket"> | null>(null);

  function show(state: State): void {
    fill(form, state);
    draft = new Draft<Body<"setBucket"> | null>(locationOf(state));
  }

  async function test(json: Body<"setBucket">): Promise<Result> {
    const detail = find("#bucket-detail");
    detail.textContent = "";
    const result = await call<Result>("POST", url("/test"), { json, patience: testTimeout });
    if (!result.problem) return result;
    detail.textContent = result.detail ?? "";
    const names = result.videos?.join(", ") ?? "";
    throw new Mistake(field(form, problemFields[result.problem]), `bucket.problem.${result.problem}`, { names });
  }

  async function send(pressed: HTMLElement | null, keepUnsaved: () => void): Promise<Key | undefined> {
    if (pressed?.id === "bucket-test") {
      await test(read(form));
      keepUnsaved();
      return "bucket.works";
    }
    const mine = pressed?.id === "bucket-remove" ? null : read(form);
    const isSaved = await update(url(), async (latest: State, revision) => {
      const json = draft.resolve(form, mine, locationOf(latest), { names: keyFields }) ?? {};
      if (!(await confirmChange(await test(json)))) return false;
      await call("PUT", url(), { json, headers: basedOn(revision), patience: testTimeout });
      return true;
    });
    if (!isSaved) {
      keepUnsaved();
      return undefined;
    }
    show(await pollUntil(getState, (state) => !state.pending || state.streams > 0));
    return "form.saved";
  }

  async function applyNow(): Promise<void> {
    const agreed = await confirmed({
      title: "network.interrupt.title",
      text: "network.interrupt.text",
      yes: "network.interrupt.yes",
    });
    if (!agreed) return;
    await call("POST", url("/apply"));
    say(find("#bucket-state"), "bucket.restarting");
    showState(await pollUntil(getState, (state) => !state.pending));
  }

  addReveal(field(form, "secretKey"));
  onSubmit(form, { send });
  find("#bucket-apply").addEventListener("click", () => {
    applyNow().catch((error: unknown) => showFailure(find("#failure"), error));
  });
  void showFilled(form, async () => {
    show(await getState());
    // The page's own poll reports an unreachable node.
    whileSeen(pollInterval, () => getState().then(showState));
  });
}
