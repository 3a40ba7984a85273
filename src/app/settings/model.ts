export { storedModelSchema as projectModelSchema } from '../compose/model.ts';
