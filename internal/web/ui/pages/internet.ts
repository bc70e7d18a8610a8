// Admin > Reach people at home.
import { startAdminPage } from "../admin/page.ts";
import "../words/reach.ts";

await startAdminPage(() => [
  import("../admin/router.ts"),
  import("../admin/address.ts"),
  import("../admin/elsewhere.ts"),
  import("../admin/delivery.ts"),
  import("../admin/federation.ts"),
  import("../admin/search.ts"),
]);
