//! Implements a method of a generated service.

/// `method!(Service, name(Request) -> Response, |service, request| future)`.
///
/// The generated signature relates two lifetimes. Under such a bound the compiler caches no proof that a type is `Send`,
/// which costs a quarter of this crate's build. So the future is boxed in a function without bounds.
macro_rules! method {
    ($type:ty, $name:ident($input:ty) -> $output:ty, |$service:ident, $request:ident| $future:expr) => {
        fn $name<'service: 'future, 'future>(
            &'service self,
            request: tonic::Request<$input>,
        ) -> $crate::grpc::method::Reply<'future, $output> {
            fn boxed(
                $service: &$type,
                $request: tonic::Request<$input>,
            ) -> $crate::grpc::method::Reply<'_, $output> {
                Box::pin($future)
            }
            boxed(self, request)
        }
    };
    ($type:ty, $name:ident($input:ty) -> $output:ty, $handler:ident) => {
        method!($type, $name($input) -> $output, |service, request| service.$handler(request));
    };
}

pub(super) use method;

pub(super) type Reply<'a, T> = futures::future::BoxFuture<'a, Result<tonic::Response<T>, tonic::Status>>;
