// Admin > Plugins: plugins and themes.
import "../parts/panel.ts";
import "../words/summary.ts";
import { startPlugins } from "../plugins/admin/plugins.ts";
import "../words/pluginadmin.ts";
import { isAdmin, startMyPage } from "./common.ts";

await startMyPage(isAdmin);
startPlugins();
