// What a visitor who is not logged in can do on this instance.
import { call, fallBackTo } from "./api/call.ts";
import { knownSession } from "./api/session.ts";
import { pageState } from "./state.ts";

let registrationOpen: Promise<boolean> | undefined;

/** Reports whether to offer what needs an account: the user has one, or can register. */
export async function offersAccount(): Promise<boolean> {
  if (knownSession()) return true;
  const { site } = pageState();
  if (site) return site.signup.allowed;
  registrationOpen ??= call<{ signup: { allowed: boolean } }>("GET", "/api/v1/config").then(
    ({ signup }) => signup.allowed,
    fallBackTo(false),
  );
  return registrationOpen;
}
