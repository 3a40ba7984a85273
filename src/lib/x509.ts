// The certificate library needs this polyfill while it loads. If several modules imported both, the
// bundle would run the library first.
import 'reflect-metadata';

export * from '@peculiar/x509';
