"""Objects that `restore` may take out of their network."""

from __future__ import annotations

from typing import TYPE_CHECKING

from .errors import TallyError

if TYPE_CHECKING:
    from .network import Network


# Not an `ABC`: notebooks do not complete the names of a class with that metaclass.
class Restorable:
    """A wallet, a policy or a channel. The saved state to which its network goes back may lack it."""

    def __init__(self, network: Network, description: str) -> None:
        self._network = network
        self._description = description
        self._chain = network.chain_id()

    def _exists(self) -> bool:
        """Whether the network has it now. Another one with the same name does not count."""
        raise NotImplementedError

    def is_removed(self) -> bool:
        """Whether the network has gone back to a state without it."""
        chain = self._network.chain_id()
        if chain not in (None, self._chain) and not self._exists():
            return True

        self._chain = chain
        return False

    def check_exists(self) -> None:
        """Raises `TallyError` if the network has gone back to a state without it."""
        if self.is_removed():
            raise TallyError(f"{self._description} does not exist any more: the network has gone back to a state without it", "make it again")

    def _describe_removed(self) -> str:
        return f"<{self._description}: removed by `restore`>"
