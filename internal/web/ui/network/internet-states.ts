// The lines that show whether each step of the Internet page works.
import { technicalDetails } from "../admin/details.ts";
import type { Internet } from "../api/network.ts";
import { words } from "../buttons.ts";
import { el } from "../dom.ts";
import { day, type Key } from "../i18n.ts";
import "../words/internet.ts";

export type Lines = (HTMLElement | false)[];
type Name = Internet["public"];

const badge = (key: Key, kind = "") => words("span", key, undefined, `badge ${kind}`);
const detail = (text: string) => text !== "" && technicalDetails(text);

export const hasFailed = (name: Name): boolean => name.addressError !== "" || name.certificateError !== "";

export function lineState({ line }: Internet): Lines {
  if (!line) return [];
  const { kind, address } = line;
  return [address !== "" && words("p", "internet.line.address", { address }), words("p", `internet.line.${kind}`)];
}

function addressAdvice({ rejected, refused, mismatch }: Name): Key {
  if (rejected) return "error.dns_token_rejected";
  if (refused) return "internet.name.refused";
  return mismatch ? "internet.name.mismatch" : "error.dns_unreachable";
}

function addressState(state: Name): Lines {
  const { name, address, addressError } = state;
  if (addressError !== "") return [words("p", addressAdvice(state), undefined, "outcome bad"), detail(addressError)];
  return [address !== "" && words("p", "internet.name.points", { name, address })];
}

export function nameState({ provider, public: name }: Internet): Lines {
  if (provider === "none") return [];
  return [badge("internet.name.stored"), ...addressState(name)];
}

export function portState({ port, portError, localAddress, webrtc }: Internet, httpsPort: number): Lines {
  if (port === "unused") return [];
  const rule = { address: localAddress, port: String(httpsPort) };
  const udpRule = { address: localAddress, port: String(webrtc.externalPort) };
  return [
    words("p", `internet.port.${port}`, rule),
    (webrtc.port === "mapped" || webrtc.port === "manual") && words("p", `internet.udp.${webrtc.port}`, udpRule),
    (port === "manual" || webrtc.port === "manual") && words("p", "internet.port.only"),
    detail(portError || webrtc.portError),
  ];
}

function certificateState(name: Name, advice: Key): Lines {
  const { valid, expires, certificateError, addressError } = name;
  const date = expires ? day(new Date(expires)) : "";
  return [
    valid && words("span", "internet.certificate.valid", { date }, "badge good"),
    !valid && date !== "" && words("span", "internet.certificate.expired", { date }, "badge bad"),
    !valid && date === "" && badge("network.https.waiting", "warn"),
    !valid && !hasFailed(name) && words("p", "internet.certificate.waiting"),
    certificateError !== "" && addressError === "" && words("p", advice),
    addressError === "" && detail(certificateError),
  ];
}

export function proofState({ public: name }: Internet): Lines {
  const certificate = certificateState(name, "internet.proof.failed");
  return name.addressError === "" ? certificate : [...certificate, ...addressState(name)];
}

type Use = "watching" | "presenters" | "sharing";

/** Describes one use of the line. It counts as working only from the time at which that was seen. */
function useState(use: Use, seen: string | null | undefined, isOff = false): HTMLElement {
  const status = isOff ? "off" : seen ? "seen" : "unseen";
  const kinds = { off: "", seen: "good", unseen: "warn" };
  const explanation = isOff ? "internet.use.needsPort" : (`internet.use.${use}.${seen ? "seen" : "unseen"}` as const);
  return el(
    "div",
    { "data-use": use, "data-status": status },
    el(
      "div",
      { class: "use-head" },
      words("strong", `internet.use.${use}`),
      badge(`internet.use.${status}`, kinds[status]),
    ),
    words("p", explanation, { date: seen ? day(new Date(seen)) : "" }, "hint"),
  );
}

/** Lists what works from the Internet. */
export function usesState({ public: name, reached, webrtc }: Internet): Lines {
  if (name.addressError !== "") return []; // the address may have changed since
  const lacksPort = webrtc.port === "off" || (webrtc.port === "unasked" && !webrtc.forwarded);
  return [
    useState("watching", reached),
    useState("presenters", webrtc.reached, webrtc.port === "off"),
    useState("sharing", webrtc.forwarded ? webrtc.stunReached : undefined, lacksPort),
  ];
}

export function hallState({ provider, hall, hallBlocked, localAddress }: Internet): Lines {
  if (!hall.on) return [provider !== "desec" && words("p", "internet.hall.needs")];
  return [
    ...certificateState(hall, "internet.hall.failed"),
    ...addressState(hall),
    hallBlocked && words("p", "internet.hall.blocked", { name: hall.name, address: localAddress }),
  ];
}
