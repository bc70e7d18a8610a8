import { addWords } from "../i18n.ts";
import en from "../locales/en/aircheck.json";

addWords(en);
