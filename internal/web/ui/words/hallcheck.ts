import { addWords } from "../i18n.ts";
import en from "../locales/en/hallcheck.json";

addWords(en);
