. ./prelude.sh
chef-client --version
case $(timeout 10 knife environment show --config /etc/chef/client.rb -- "$1" 2>&1) in
  *'Cannot load environment'*) refuse "the Chef server has no environment $1" ;;
esac
output baton_checked=part
