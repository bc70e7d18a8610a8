// What a new server can be for. The setup page offers these in order.
import type { NetworkChange } from "../api/network.ts";
import type { Me } from "../api/session.ts";
import type { Key } from "../i18n.ts";
import "../words/login.ts";
import "../words/relay.ts";

export interface Purpose {
  id: string;
  title: Key;
  text: Key;
  /** The other purposes are folded away. */
  common?: boolean;
  /** Loads a form that is shown in place of the instance's. It finishes the setup and leaves the page by itself. */
  form?: () => Promise<{ default: (me: Me) => HTMLElement | Promise<HTMLElement> }>;
  /** Turned on when the instance's form is sent. */
  protocols?: NonNullable<NetworkChange["protocols"]>[number]["name"][];
  /** Where the instance's form leads. The default is the studio. */
  next?: string;
}

export const purposes: Purpose[] = [
  { id: "event", title: "setup.for.event", text: "setup.for.event.text", common: true },
  {
    id: "radio",
    title: "setup.for.radio",
    text: "setup.for.radio.text",
    common: true,
    protocols: ["icecast"],
    next: "/studio?radio",
  },
  { id: "offload", title: "setup.for.offload", text: "setup.for.offload.text", next: "/admin/edge#add-origin" },
  { id: "relay", title: "relay.purpose", text: "relay.purpose.text", form: () => import("../relay/setup.ts") },
  { id: "restore", title: "setup.for.restore", text: "setup.for.restore.text", form: () => import("./restore.ts") },
  { id: "join", title: "setup.for.join", text: "setup.for.join.text", form: () => import("./join.ts") },
];
