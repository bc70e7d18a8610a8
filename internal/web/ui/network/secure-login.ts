// Leads from a login page that is not encrypted to the one that is.
import { find } from "../dom.ts";
import { findTrustedOrigin, withProbeTimeout } from "./trusted.ts";

/** Offers the page at `origin`, or at a name whose certificate this browser trusts. */
export async function offerSecureLogin(origin: string, form: HTMLFormElement): Promise<void> {
  const offer = find("#login-secure");
  const link = find<HTMLAnchorElement>("a", offer);
  const leadTo = (target: string, mayWarn: boolean) => {
    link.href = target + location.pathname + location.search;
    find("#login-secure-warning").hidden = !mayWarn;
  };
  leadTo(origin, true);
  offer.hidden = false;
  find("[type=submit]", form).classList.remove("strong");
  const trusted = await withProbeTimeout(findTrustedOrigin());
  if (trusted) leadTo(trusted, false);
}
