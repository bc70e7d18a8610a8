// The lines that show whether each network setting works.
import { technicalDetails } from "../admin/details.ts";
import type { NetworkSettings, Protocol, Reachability } from "../api/network.ts";
import { words } from "../buttons.ts";
import { worded } from "../controls.ts";
import type { Key } from "../i18n.ts";
import "../words/network.ts";

type Line = (HTMLElement | false)[];

const badge = (key: Key, kind = "") => words("span", key, undefined, `badge ${kind}`);
const detail = (text = "") => text !== "" && technicalDetails(text);
const lock = (source: string) => source !== "" && words("span", "network.locked", { source }, "hint");
const failure = (error: string) => [
  badge("network.failed", "bad"),
  words("span", "network.failed.advice"),
  detail(error),
];

export function protocolState({ on, error, lockedBy }: Protocol): Line {
  return error ? failure(error) : [on && badge("network.listening", "good"), lock(lockedBy)];
}

export function httpsState({ mode, ready, failed, error, lockedBy }: NetworkSettings["https"]): Line {
  if (failed) return failure(error);
  return [
    mode !== "off" && (ready ? badge("network.listening", "good") : badge("network.https.waiting", "warn")),
    mode === "local" && ready && worded("a", "network.https.ca", { href: "/ca.pem" }),
    lock(lockedBy),
    detail(error),
  ];
}

export function urlState({ value, active, lockedBy }: NetworkSettings["publicUrl"], check?: Reachability): Line {
  const result = check?.result ?? "none";
  return [
    result === "ok" && badge("network.url.ok", "good"),
    result === "outside" && badge("network.url.outside", "good"),
    result !== "ok" && result !== "outside" && result !== "none" && badge("network.url.unreachable", "warn"),
    result !== "ok" && result !== "none" && words("span", `network.check.${result}`),
    value === "" && active !== "" && words("span", "network.url.inherited", { url: active }),
    lock(lockedBy),
    detail(check?.detail),
  ];
}

export function federationState(federation: NetworkSettings["federation"], check?: Reachability): Line {
  const { status, domain, lockedBy } = federation;
  const unreachable = check !== undefined && check.result !== "ok" && check.result !== "outside";
  const url = `https://${domain}`;
  return [
    status === "active" && badge("network.federation.active", unreachable ? "warn" : "good"),
    status === "active" && unreachable && words("span", "network.federation.unreachable"),
    (status === "needsDomain" || status === "suspended") && badge("network.federation.inactive", "warn"),
    status === "needsDomain" && domain === "" && words("span", "network.federation.needs"),
    (status === "suspended" || (status === "needsDomain" && domain !== "")) &&
      words("span", "network.federation.known", { url }),
    lock(lockedBy),
  ];
}
