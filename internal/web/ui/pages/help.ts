// The manual. The server has put the article into the page.
import "../manual/reader.ts";
import "../words/manual.ts";
import { startPage } from "./common.ts";

startPage();
