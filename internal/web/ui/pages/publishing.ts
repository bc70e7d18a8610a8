// The user's accounts on other servers, and what has been published there.
import { ignoreFailure } from "../api/call.ts";
import { type Destination, getAllDestinations, getDestinations, refreshChannels } from "../api/publishing.ts";
import { find } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { keyed } from "../keyed.ts";
import { pollInterval } from "../publishing/copy.ts";
import { loginForm } from "../publishing/login.ts";
import "../words/publishing.ts";
import { startMyPage, whileSeen } from "./common.ts";

const [me, { destinationCard }] = await Promise.all([startMyPage(), import("../publishing/destination.ts")]);
const show = keyed<Destination>(
  find("#destinations"),
  ({ id }) => id,
  (destination) => destinationCard(destination, me.channels, reload),
);
let latestRequest = 0;

async function reload(): Promise<void> {
  const request = ++latestRequest;
  try {
    const destinations = await getAllDestinations();
    if (request === latestRequest) show(destinations);
    showFailure(find("#failure"), undefined);
  } catch (error) {
    showFailure(find("#failure"), error);
  }
}

find("#connect").append(
  loginForm(async (id) => {
    await reload();
    document.getElementById(`destination-${id}`)?.focus();
  }),
);
whileSeen(pollInterval, reload);

/** The user may have added a channel on the other site, also in another tab. */
async function refreshAllChannels(): Promise<void> {
  if (document.hidden) return;
  const accounts = (await getDestinations()).filter(({ kind, expired }) => kind === "peertube" && !expired);
  await Promise.all(accounts.map(({ id }) => refreshChannels(id)));
}

document.addEventListener("visibilitychange", () => refreshAllChannels().catch(ignoreFailure));
refreshAllChannels().catch(ignoreFailure);
