import { addWords } from "../i18n.ts";
import en from "../locales/en/phonetest.json";

addWords(en);
