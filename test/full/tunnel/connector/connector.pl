# A tunnel connector that listens on no port. Each worker connects to $EDGE and sends the token.
# When a request arrives on that connection, the worker joins it to a new connection to $ORIGIN.
use strict;
use warnings;
use IO::Select;
use IO::Socket::INET;

my $WORKERS = 8;
$SIG{PIPE} = 'IGNORE';

# Copies the available data. Returns false if either connection is closed.
sub copy_data {
    my ($from, $to) = @_;
    sysread($from, my $data, 65536) or return 0;
    return print {$to} $data;
}

sub serve_one_request {
    my $edge = IO::Socket::INET->new(PeerAddr => $ENV{EDGE}, Timeout => 5) or return 0;
    print {$edge} "$ENV{TUNNEL_TOKEN}\n";
    IO::Select->new($edge)->can_read;
    my $origin = IO::Socket::INET->new(PeerAddr => $ENV{ORIGIN}, Timeout => 5) or return 0;
    my $both = IO::Select->new($edge, $origin);
    while (my @ready = $both->can_read) {
        for my $from (@ready) {
            return 1 unless copy_data($from, $from == $edge ? $origin : $edge);
        }
    }
    return 0;
}

for (1 .. $WORKERS) {
    my $pid = fork() // die "Cannot fork: $!";
    next if $pid;
    # The pause after a failure is intended.
    while (1) { serve_one_request() or sleep 1 }
}
1 while wait() != -1;
