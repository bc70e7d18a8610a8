import { addWords } from "../i18n.ts";
import en from "../locales/en/hallwifi.json";

addWords(en);
