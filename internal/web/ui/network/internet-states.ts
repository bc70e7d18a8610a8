// The lines that show whether each step of the Internet page works.
import { technicalDetails } from "../admin/details.ts";
import type { Internet } from "../api/network.ts";
import { words } from "../buttons.ts";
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

export function portState({ port, portError, localAddress }: Internet, httpsPort: number): Lines {
  if (port === "unused") return [];
  const rule = { address: localAddress, port: String(httpsPort) };
  return [words("p", `internet.port.${port}`, rule), detail(portError)];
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

export function proofState({ public: name, reached }: Internet): Lines {
  const certificate = certificateState(name, "internet.proof.failed");
  if (name.addressError !== "") return [...certificate, ...addressState(name)];
  return [
    ...certificate,
    reached
      ? words("p", "internet.proof.reached", { date: day(new Date(reached)) })
      : words("p", "internet.proof.none"),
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
