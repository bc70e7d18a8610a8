// Admin > Branding: the logo.
import { call, ignoreFailure } from "../api/call.ts";
import { el, find } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { field, Mistake, onSubmit } from "../form.ts";
import { filePicker } from "../parts/file-picker.ts";
import { refreshBrand } from "./preview.ts";

const logoPath = "/api/v1/shoal/settings/logo";

/** The longer side of the image that is uploaded, in pixels. */
const uploadSize = 960;

/** The shortest side that the node accepts. It crops the transparent padding again. */
const minSide = 16;

async function loadSvg(file: File): Promise<HTMLImageElement> {
  // The page's policy allows images from data: URLs, but not from blob: URLs.
  const source = await new Promise<string>((done, fail) => {
    const reader = new FileReader();
    reader.onload = () => done(String(reader.result));
    reader.onerror = () => fail(reader.error);
    reader.readAsDataURL(file);
  });
  const image = el("img", { src: source });
  await image.decode();
  return image;
}

/** Converts any image that the browser can show to PNG. */
async function toPng(file: File): Promise<Blob> {
  const vector = file.type === "image/svg+xml";
  // Unlike an img element, createImageBitmap rejects a truncated file. It cannot read SVG.
  const image = vector ? await loadSvg(file) : await createImageBitmap(file);
  const size = [image.width || 300, image.height || 150];
  const scale = Math.min(vector ? Infinity : 1, uploadSize / Math.max(...size));
  const [width = 0, height = 0] = size.map((n) => Math.ceil(n * scale));
  const canvas = el("canvas", { width: String(Math.max(width, minSide)), height: String(Math.max(height, minSide)) });
  const context = canvas.getContext("2d");
  if (context) context.imageSmoothingQuality = "high"; // compat: CanvasRenderingContext2D.imageSmoothingQuality it is only a hint
  context?.drawImage(image, 0, 0, width, height);
  return new Promise((done, fail) => canvas.toBlob((png) => (png ? done(png) : fail(new Error("cannot encode PNG")))));
}

export function startLogo(): void {
  const form = find<HTMLFormElement>("#logo-form");
  const input = field(form, "logo");
  filePicker(input);
  onSubmit(form, {
    send: async () => {
      const file = input.files?.[0];
      const body = file && file.size <= 20 << 20 && (await toPng(file).catch(ignoreFailure));
      if (!body) throw new Mistake(input, "brand.logo.wrong");
      await call("PUT", logoPath, { body, patience: 60_000 });
      form.reset();
      await refreshBrand();
    },
    done: "form.saved",
  });
  find("#logo-remove").addEventListener("click", async () => {
    try {
      await call("DELETE", logoPath);
      input.focus();
      await refreshBrand();
    } catch (e) {
      showFailure(find("#failure"), e);
    }
  });
}
