// Gate stands where the player is while a viewer is not let in: it asks for the password, or leads to the log-in.
import { knownSession, logInUrl } from "./api/session.ts";
import { el } from "./dom.ts";
import { reportOutage } from "./failure-notice.ts";
import { label, say, type Key } from "./i18n.ts";
import type { Player } from "./player/player.ts";
import "./words/player.ts";

type Shown = "locked" | "login" | "forbidden";

export class Gate {
  readonly root = el("section", { class: "gate", id: "gate", hidden: true });
  private shown: Shown | undefined;

  constructor(private readonly player: Pick<Player, "id" | "phase" | "pass" | "knock"> & { onChange(listener: () => void): unknown }) {
    label(this.root, "player.gate");
    player.onChange(() => this.show());
    this.show();
  }

  private show(): void {
    const { phase } = this.player;
    const now: Shown | undefined = phase === "locked" || phase === "login" || phase === "forbidden" ? phase : undefined;
    if (now === this.shown) return;
    this.shown = now;
    this.root.hidden = now === undefined;
    if (now) this.root.replaceChildren(...(now === "locked" ? this.password() : this.words(now)));
    else this.root.replaceChildren();
  }

  private words(now: "login" | "forbidden"): Node[] {
    const stranger = now === "login" || !knownSession();
    const framed = parent !== window; // no log-in holds there, and other pages do not show
    const logIn = framed ? `/w/${encodeURIComponent(this.player.id)}` : logInUrl();
    const link = el("a", { class: "button strong", id: "gate-login", href: stranger ? logIn : "/", target: framed && "_blank" });
    say(link, stranger ? "session.login" : "notfound.home");
    // Who is logged in and still not let in is the wrong person.
    const title: Key = now === "login" ? "player.login" : "player.forbidden";
    const text: Key = stranger ? "player.login.more" : "player.forbidden.more";
    return [said("h1", title), said("p", text), link];
  }

  private password(): Node[] {
    const text = said("p", "player.locked.more");
    // If the gate has changed meanwhile, the text has no parent and nothing is added.
    import("./gate-password.ts").then((m) => text.after(m.passwordForm(this.player))).catch(reportOutage);
    return [said("h1", "player.locked"), text];
  }
}

function said(tag: "h1" | "p", key: Key): HTMLElement {
  const node = el(tag);
  say(node, key);
  return node;
}
