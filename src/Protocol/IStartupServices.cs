using System.ComponentModel;

namespace Coordination.Protocol;

/// <summary>
/// Supplies the logger factory of the client and the embedded server in a host that loads stored configuration. They run before the
/// application's loggers can be created from that configuration. Applications do not use this interface.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IStartupServices : IServiceProvider;
