/** A Perl server that responds with 404, or with 500 while the file /broken exists. */
export const BREAKABLE_SERVER = String.raw`use IO::Socket::INET;
$SIG{TERM} = sub { exit 0 };
$SIG{PIPE} = 'IGNORE';
my $server = IO::Socket::INET->new(LocalPort => 8000, Listen => 64, ReuseAddr => 1) or die;
while (my $client = $server->accept) {
  while (<$client>) { last if /^\r?$/ }
  my $status = -e '/broken' ? 500 : 404;
  print $client "HTTP/1.1 $status Status\r\nContent-Length: 0\r\nConnection: close\r\n\r\n";
}
`;
