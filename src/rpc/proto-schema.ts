// The build replaces this module with its value, so that an installed covey parses no proto files.
import type protobuf from 'protobufjs';
import { loadProtoFiles } from './proto-files.ts';

export const protoSchema: protobuf.INamespace = loadProtoFiles({ keepCase: false }).toJSON();
