// Admin > Automation: control links, API tokens, webhooks and alerts.

import { startAdminPage } from "../admin/page.ts";
import { showStreamLinks } from "../admin/stream-links.ts";
import "../words/pluginadmin.ts";

await startAdminPage(() => [
  import("../admin/email.ts"),
  import("../automation/heartbeat.ts").then((part) => part.showHeartbeat()),
  import("../automation/tokens.ts").then((part) => part.showTokens()),
  import("../plugins/admin/webhooks.ts").then((part) => part.startWebhooks()),
]);
showStreamLinks("control");
