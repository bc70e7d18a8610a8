import { addWords } from "../i18n.ts";
import en from "../locales/en/system.json";

addWords(en);
