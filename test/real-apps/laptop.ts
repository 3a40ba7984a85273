import { createLaptop, type Laptop, removeApp } from '../e2e/up/laptop.ts';
import { loadAppImages, type RealApp } from './images.ts';

/**
 * Returns a laptop with the app's project in the directory `name`. The nodes then have the app's
 * images, and no app of that name.
 */
export async function createLaptopWith(app: RealApp, name: string): Promise<Laptop> {
  await loadAppImages(app);
  await removeApp(name);
  const laptop = await createLaptop();
  await laptop.write(name, {}, `test/real-apps/${app}/project`);
  return laptop;
}
