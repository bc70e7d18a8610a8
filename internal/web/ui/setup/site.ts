// Gives a new site, its channel and its administrator's account one name.

import { call, Failure, ignoreFailure, path } from "../api/call.ts";
import { privacy } from "../api/lives.ts";
import { siteName } from "../api/names.ts";
import { getMe, type Me, type SetUp, setUp } from "../api/session.ts";
import { changeMe, deleteChannel } from "../api/videos.ts";
import { slug } from "../slug.ts";

/** Reports whether deleting one of the user's channels would lose nothing. */
async function isUnused(me: Me, channel: Me["channels"][number]): Promise<boolean> {
  if (channel.description || channel.avatar || channel.banner || me.sections?.includes("playlists")) return false;
  const base = path`/api/v1/video-channels/${channel.name}`;
  const urls = ["/api/v1/users/me/videos", `${base}/collaborators`];
  const lists = await Promise.all(urls.map((url) => call<{ total: number }>("GET", url)));
  const { followersCount } = await call<{ followersCount: number }>("GET", base);
  return followersCount === 0 && lists.every(({ total }) => total === 0);
}

/** Completes the setup with a new channel. Its handle is derived from the name, and numbered if it is taken. */
async function setUpWithNewChannel(site: Omit<SetUp, "channel">): Promise<string> {
  const base = slug(site.instanceName).slice(0, 48) || "main";
  for (let n = 1; ; n++) {
    const name = n === 1 ? base : `${base}_${n}`;
    try {
      await setUp({ ...site, channel: { name, displayName: site.instanceName } });
      return name;
    } catch (error) {
      const taken = error instanceof Failure && error.code === "name_taken";
      if (!taken || n === 9) throw error;
    }
  }
}

/** The account's generated channel is replaced, or only renamed if it is in use. */
export async function setUpSite(me: Me, site: Omit<SetUp, "channel">): Promise<void> {
  const displayName = site.instanceName;
  if ([me.username, siteName()].includes(me.account.displayName))
    await changeMe({ displayName, description: me.account.description ?? "" });
  const generated = me.channels.find(({ name }) => name === `${me.username}_channel`);
  if (generated && !(await isUnused(me, generated))) {
    await setUp({ ...site, channel: { name: generated.name, displayName } });
    return;
  }
  const created = await setUpWithNewChannel(site);
  // The setup cannot be repeated, so a failure here must not keep the user on its page.
  if (generated && generated.name !== created) await deleteChannel(generated.name).catch(ignoreFailure);
}

/** Creates a station whose player is the site's front page. Returns the path of its On air page. */
export async function createFirstStation(name: string): Promise<string | undefined> {
  const channel = (await getMe())?.channels[0];
  if (!channel) return undefined;
  const { createStation, streamDefaults } = await import("../studio/create.ts");
  const page = await createStation({
    ...streamDefaults,
    name,
    channelId: channel.id,
    privacy: privacy.public,
    permanentLive: true,
    rehearsal: false,
  });
  const frontVideo = new URL(page, location.href).searchParams.get("station");
  const appearance = "/api/v1/shoal/settings/appearance";
  const { value } = await call<{ value: object | null }>("GET", appearance);
  await call("PUT", appearance, { json: { ...value, frontChannel: "", frontVideo } });
  return page;
}
