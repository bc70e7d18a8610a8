import { addWords } from "../i18n.ts";
import en from "../locales/en/demo.json";

addWords(en);
