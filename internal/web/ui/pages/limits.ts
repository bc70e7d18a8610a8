// Admin > Limits: what a live stream may use.
import { bitRate, number, span, t } from "../i18n.ts";
import { settingsForm } from "../admin/settings.ts";
import { hour, mega, minute } from "../amounts.ts";
import { isAdmin, startMyPage } from "./common.ts";

await startMyPage(isAdmin);
settingsForm("#limits-form", (s) => s.live, {
  enabled: null,
  maxLives: [1, -1],
  maxUser: [1, -1],
  maxDuration: [hour, 0],
  maxBitRate: [mega, 0],
}, ({ enabled, maxLives, maxUser, maxDuration, maxBitRate }) => {
if (!enabled) return [t("summary.off")];
return [maxLives < 0 ? t("summary.on") : t("summary.atOnce", { n: number(maxLives) }), maxUser >= 0 && t("summary.perUser", { n: number(maxUser) }), maxDuration > 0 && span(maxDuration), maxBitRate > 0 && bitRate(maxBitRate)];
});
settingsForm("#rewind-form", (s) => s.replays, { dvr: [minute, -1] }, ({ dvr }) => [dvr > 0 ? span(dvr) : t("summary.off")]);
