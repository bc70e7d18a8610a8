import { addWords } from "../i18n.ts";
import en from "../locales/en/tour.json";

addWords(en);
